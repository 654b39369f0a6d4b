// A handler for Lambda, written as for AWS.
//
// With FOLDER it appends the records to the file "records" there, and fails once on some of them.
// Without, each call takes 100 ms, and prints when it has ended.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-lambda-go/lambda"
)

func store(folder string, record events.DynamoDBEventRecord) error {
	count, err := record.Change.NewImage["n"].Integer()
	if err != nil {
		return err
	}
	mark := filepath.Join(folder, record.EventID)
	if _, err := os.Stat(mark); count%7 == 3 && err != nil {
		return fmt.Errorf("this record fails once: %v", os.WriteFile(mark, nil, 0o600))
	}
	line, err := json.Marshal(record)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(folder, "records"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.Write(append(line, '\n'))
	return err
}

func handle(event events.DynamoDBEvent) (events.DynamoDBEventResponse, error) {
	folder := os.Getenv("FOLDER")
	if folder == "" {
		time.Sleep(100 * time.Millisecond)
		for _, record := range event.Records {
			fmt.Println("handled", time.Now().UnixMilli(), record.EventID)
		}
		return events.DynamoDBEventResponse{}, nil
	}
	for at, record := range event.Records {
		if err := store(folder, record); err != nil && at == 0 {
			return events.DynamoDBEventResponse{}, err
		} else if err != nil {
			failures := []events.DynamoDBBatchItemFailure{{ItemIdentifier: record.Change.SequenceNumber}}
			return events.DynamoDBEventResponse{BatchItemFailures: failures}, nil
		}
	}
	return events.DynamoDBEventResponse{}, nil
}

func main() {
	lambda.Start(handle)
}
