"""Writes the embeddings of the figure `vectors`: 50,500 times 384 floats, little endian.

Usage, in a clone: embeddings.py FILE. `.ci/vectors` runs it.

The model is sentence-transformers/all-MiniLM-L6-v2 in its ONNX form. The texts are the sentences and clauses of this repository's
documents, comments and commits.
"""
# mypy: disable-error-code="import-not-found"

import random
import re
import subprocess
import sys

import numpy as np
from huggingface_hub import hf_hub_download
from onnxruntime import InferenceSession
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
COUNT = 50_500
BATCH = 100


def git(*arguments: str) -> str:
    """The output of a command."""
    return subprocess.run(["git", *arguments], check=True, capture_output=True, text=True).stdout


def texts() -> list[str]:
    """Different texts of three words or more, in a fixed random order."""
    prose = (
        git("grep", "-h", "", "--", "*.md")
        + git("grep", "-hE", r"^\s*(//|# )")
        + git("log", "--format=%B")
    )
    clauses = (
        re.findall(r"[a-z']+", clause) for clause in re.split(r"[.,:;] |[|\n]", prose.lower())
    )
    return random.Random(1).sample(
        sorted({" ".join(words[:40]) for words in clauses if len(words) > 2}), COUNT
    )


def main() -> None:
    """Embeds texts of similar length together, and writes them in their random order."""
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.enable_padding()
    model = InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))
    by_length = sorted(enumerate(texts()), key=lambda it: len(tokenizer.encode(it[1]).ids))
    vectors = np.zeros((COUNT, 384), dtype="<f4")
    for start in range(0, COUNT, BATCH):
        rows, batch = zip(*by_length[start : start + BATCH], strict=True)
        tokens = tokenizer.encode_batch(list(batch))
        ids = np.array([it.ids for it in tokens])
        mask = np.array([it.attention_mask for it in tokens])
        inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": ids * 0}
        states = model.run(None, inputs)[0]
        sums = (states * mask[:, :, None]).sum(axis=1)
        vectors[list(rows)] = sums / np.linalg.norm(sums, axis=1, keepdims=True)
        print(f"\r{start + BATCH} of {COUNT}", end="", file=sys.stderr)
    vectors.tofile(sys.argv[1])


if __name__ == "__main__":
    main()
