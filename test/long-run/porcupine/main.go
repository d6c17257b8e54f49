// Checks a history of register operations for linearizability with Porcupine.
//
//	porcupine HISTORY PICTURE
//
// HISTORY has one operation on each line, in JSON. The verdict of each key is printed as a line of
// JSON. The first key that is not linearizable is drawn in the HTML file PICTURE.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

// A key whose search takes longer is undecided. One usually takes less than a millisecond.
const searchTimeMax = 30 * time.Second

// The fields are those of RegisterOperation in ../workloads/registers.ts.
type operation struct {
	Key                int
	Client             int
	Node               string
	Kind               string
	Value              int64
	Expected           int64
	Outcome            string
	CallMicroseconds   int64
	ReturnMicroseconds int64
}

type verdict struct {
	Key        int                   `json:"key"`
	Operations int                   `json:"operations"`
	Result     porcupine.CheckResult `json:"result"`
}

var register = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		return step(state.(int64), input.(operation))
	},
	DescribeOperation: func(input, _ any) string { return describe(input.(operation)) },
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("Usage: porcupine HISTORY PICTURE")
	}
	byKey := readHistory(os.Args[1])
	keys := make([]int, 0, len(byKey))
	for key := range byKey {
		keys = append(keys, key)
	}
	sort.Ints(keys)
	output := json.NewEncoder(os.Stdout)
	isDrawn := false
	for _, key := range keys {
		history := toPorcupine(byKey[key])
		result, details := porcupine.CheckOperationsVerbose(register, history, searchTimeMax)
		if result == porcupine.Illegal && !isDrawn {
			exitOn(porcupine.VisualizePath(register, details, os.Args[2]))
			isDrawn = true
		}
		exitOn(output.Encode(verdict{key, len(history), result}))
	}
}

// Returns whether the operation can happen on a register with this value, and the next value.
func step(value int64, o operation) (bool, int64) {
	switch o.Kind {
	case "read":
		return o.Value == value, value
	case "write":
		return true, o.Value
	case "compare-and-set":
		if value == o.Expected {
			return o.Outcome != "mismatch", o.Value
		}
		return o.Outcome != "done", value
	}
	panic("Unknown kind of operation: " + o.Kind)
}

func describe(o operation) string {
	if o.Kind == "compare-and-set" {
		return fmt.Sprintf("%s: %d to %d, %s", o.Node, o.Expected, o.Value, o.Outcome)
	}
	return fmt.Sprintf("%s: %s %d, %s", o.Node, o.Kind, o.Value, o.Outcome)
}

func readHistory(path string) map[int][]operation {
	file, err := os.Open(path)
	exitOn(err)
	defer file.Close()
	decoder := json.NewDecoder(file)
	decoder.DisallowUnknownFields()
	byKey := map[int][]operation{}
	for {
		var o operation
		err := decoder.Decode(&o)
		if err == io.EOF {
			return byKey
		}
		exitOn(err)
		byKey[o.Key] = append(byKey[o.Key], o)
	}
}

// An operation with an unknown outcome returns after all others. It can then take effect at any
// time after its call, or last, which no client can tell from never.
func toPorcupine(operations []operation) []porcupine.Operation {
	var last int64
	for _, o := range operations {
		last = max(last, o.ReturnMicroseconds)
	}
	history := make([]porcupine.Operation, len(operations))
	for at, o := range operations {
		history[at] = porcupine.Operation{
			ClientId: o.Client,
			Input:    o,
			Call:     o.CallMicroseconds,
			Return:   o.ReturnMicroseconds,
		}
		if o.Outcome == "unknown" {
			history[at].Return = last + 1
		}
	}
	return history
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
