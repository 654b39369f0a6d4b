// A KMS plugin for tests, on the gRPC service that Kubernetes publishes for the authors of plugins.
//
// Usage: kms-plugin SOCKET FILE. The file has the id of the key that encrypts. Keys follow from their ids, so they protect nothing.
package main

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"log"
	"os"
	"time"

	"k8s.io/kms/pkg/service"
)

// The nonce is an annotation, so that a client which drops annotations cannot decrypt.
const nonce = "nonce.stator.dev"

type plugin struct{ file string }

func key(id string) (cipher.AEAD, error) {
	secret := sha256.Sum256([]byte(id))
	block, err := aes.NewCipher(secret[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

func (p plugin) Status(context.Context) (*service.StatusResponse, error) {
	id, err := os.ReadFile(p.file)
	return &service.StatusResponse{Version: "v2", Healthz: "ok", KeyID: string(id)}, err
}

func (p plugin) Encrypt(ctx context.Context, _ string, plain []byte) (*service.EncryptResponse, error) {
	status, err := p.Status(ctx)
	if err != nil {
		return nil, err
	}
	aead, err := key(status.KeyID)
	if err != nil {
		return nil, err
	}
	random := []byte(rand.Text()[:aead.NonceSize()])
	sealed := aead.Seal(nil, random, plain, nil)
	return &service.EncryptResponse{Ciphertext: sealed, KeyID: status.KeyID, Annotations: map[string][]byte{nonce: random}}, nil
}

func (plugin) Decrypt(_ context.Context, _ string, request *service.DecryptRequest) ([]byte, error) {
	aead, err := key(request.KeyID)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, request.Annotations[nonce], request.Ciphertext, nil)
}

func main() {
	log.Fatal(service.NewGRPCService(os.Args[1], 10*time.Second, plugin{os.Args[2]}).ListenAndServe())
}
