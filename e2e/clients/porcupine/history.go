package main

import (
	"errors"
	"fmt"
	"io"
	"math"

	"olympos.io/encoding/edn"
)

// An event is a map of the file: a process invokes a transaction, or learns how it has ended.
type event struct {
	Type    edn.Keyword `edn:"type"`
	Process int         `edn:"process"`
	Time    int64       `edn:"time"`
	Value   [][]any     `edn:"value"`
}

// A step is [:append key element] or [:r key list].
type step struct {
	key      int64
	isAppend bool
	// The one that is appended, or all that were read.
	elements []int64
}

// A transaction takes effect between its call and its end, or never if its end is unknown.
type transaction struct {
	steps     []step
	call, end int64
}

// unknown is the end of a transaction that got :info, or no answer.
const unknown = math.MaxInt64

// readHistory returns all transactions that have not failed.
func readHistory(file io.Reader) ([]transaction, error) {
	var history []transaction
	open := map[int]transaction{}
	decoder := edn.NewDecoder(file)
	for number := 1; ; number++ {
		var next event
		if err := decoder.Decode(&next); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("event %d: %w", number, err)
		}
		steps, err := parseSteps(next.Value, next.Type == "ok")
		if err != nil {
			return nil, fmt.Errorf("event %d: %w", number, err)
		}
		invoked, isOpen := open[next.Process]
		if isOpen == (next.Type == "invoke") {
			return nil, fmt.Errorf("event %d: process %d must invoke and end in turn", number, next.Process)
		}
		delete(open, next.Process)
		switch next.Type {
		case "invoke":
			open[next.Process] = transaction{steps, next.Time, unknown}
		case "ok":
			history = append(history, transaction{steps, invoked.call, next.Time})
		case "info":
			history = append(history, invoked)
		case "fail":
		default:
			return nil, fmt.Errorf("event %d: unknown type %v", number, next.Type)
		}
	}
	for _, invoked := range open {
		history = append(history, invoked)
	}
	return history, nil
}

// parseSteps leaves out reads unless they have their lists: only :ok says what was read.
func parseSteps(value [][]any, hasLists bool) ([]step, error) {
	var steps []step
	for _, words := range value {
		parsed, isValid := parseStep(words)
		if !isValid {
			return nil, fmt.Errorf("%v is neither an append nor a read of integers", words)
		}
		if parsed.isAppend || hasLists {
			steps = append(steps, parsed)
		}
	}
	return steps, nil
}

func parseStep(words []any) (step, bool) {
	if len(words) != 3 {
		return step{}, false
	}
	key, isValid := words[1].(int64)
	parsed := step{key: key, isAppend: words[0] == edn.Keyword("append")}
	elements := []any{words[2]}
	if !parsed.isAppend {
		list, isList := words[2].([]any)
		elements = list
		isValid = isValid && words[0] == edn.Keyword("r") && (isList || words[2] == nil)
	}
	for _, element := range elements {
		number, isNumber := element.(int64)
		parsed.elements = append(parsed.elements, number)
		isValid = isValid && isNumber
	}
	return parsed, isValid
}
