// Checks that a history in Elle's list-append format is strictly serializable.
//
// Porcupine checks linearizability. Here the object is the whole database, and a transaction is one
// operation on all its keys, so the two are the same. This program knows nothing about Stator.
//
// Usage: check HISTORY.edn. The exit status is 0 if the history is strictly serializable, 1 if it is
// not, and 2 if it cannot be read or the search takes too long.
package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// How long the search may take for one group of keys.
const patience = time.Minute

// lists is the state of the database.
type lists = map[int64][]int64

// longestReads returns the longest list that was read of each key.
func longestReads(history []transaction) lists {
	longest := lists{}
	for _, it := range history {
		for _, step := range it.steps {
			if !step.isAppend && len(step.elements) > len(longest[step.key]) {
				longest[step.key] = step.elements
			}
		}
	}
	return longest
}

// newModel refuses an append at once if the longest read has another element in its place. Lists only
// grow, so that read would refuse it too, but only after all orders of the appends in between were tried.
func newModel(longest lists) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return lists{} },
		Step: func(state, input, _ any) (bool, any) {
			next := maps.Clone(state.(lists))
			for _, step := range input.([]step) {
				list, read := next[step.key], longest[step.key]
				if step.isAppend {
					if len(list) < len(read) && read[len(list)] != step.elements[0] {
						return false, nil
					}
					next[step.key] = append(slices.Clone(list), step.elements...)
				} else if !slices.Equal(list, step.elements) {
					return false, nil
				}
			}
			return true, next
		},
		Equal: func(one, other any) bool {
			return maps.EqualFunc(one.(lists), other.(lists), slices.Equal[[]int64])
		},
	}
}

// withoutUnseen leaves out each transaction with an unknown end of which no read has seen anything.
// It can always be the last one, and would double the search.
func withoutUnseen(history []transaction) []transaction {
	seen := map[[2]int64]bool{}
	for _, it := range history {
		for _, step := range it.steps {
			for _, element := range step.elements {
				if !step.isAppend {
					seen[[2]int64{step.key, element}] = true
				}
			}
		}
	}
	isSeen := func(step step) bool { return seen[[2]int64{step.key, step.elements[0]}] }
	return slices.DeleteFunc(history, func(it transaction) bool {
		return len(it.steps) == 0 || it.end == unknown && !slices.ContainsFunc(it.steps, isSeen)
	})
}

// groups splits a history where no transaction connects the keys, and names each part by its lowest
// key. A history is linearizable if each part is.
func groups(history []transaction) map[int64][]porcupine.Operation {
	lower := map[int64]int64{}
	lowest := func(key int64) int64 {
		for next, has := lower[key]; has; next, has = lower[key] {
			key = next
		}
		return key
	}
	for _, it := range history {
		for _, step := range it.steps {
			if one, other := lowest(it.steps[0].key), lowest(step.key); one != other {
				lower[max(one, other)] = min(one, other)
			}
		}
	}
	parts := map[int64][]porcupine.Operation{}
	for _, it := range history {
		key := lowest(it.steps[0].key)
		parts[key] = append(parts[key], porcupine.Operation{Input: it.steps, Call: it.call, Return: it.end})
	}
	return parts
}

func exit(status int, format string, arguments ...any) {
	fmt.Printf(format+"\n", arguments...)
	os.Exit(status)
}

func main() {
	if len(os.Args) != 2 {
		exit(2, "usage: %s HISTORY.edn", os.Args[0])
	}
	file, err := os.Open(os.Args[1])
	if err != nil {
		exit(2, "%v", err)
	}
	history, err := readHistory(file)
	if err != nil {
		exit(2, "%v", err)
	}
	history = withoutUnseen(history)
	if len(history) == 0 {
		exit(2, "no transaction has succeeded")
	}
	model, parts := newModel(longestReads(history)), groups(history)
	for key, part := range parts {
		switch porcupine.CheckOperationsTimeout(model, part, patience) {
		case porcupine.Illegal:
			exit(1, "not strictly serializable: the %d transactions in the group of key %d", len(part), key)
		case porcupine.Unknown:
			exit(2, "no result after %v: the %d transactions in the group of key %d", patience, len(part), key)
		}
	}
	exit(0, "strictly serializable: %d transactions in %d groups of keys", len(history), len(parts))
}
