// Serves a Badger store with its default options, in the protocol of server.py.
package main

import (
	"fmt"
	"strings"

	badger "github.com/dgraph-io/badger/v4"
)

func main() {
	store, err := badger.Open(badger.DefaultOptions(".").WithLogger(nil))
	check(err)
	for {
		var verb, key string
		if _, err := fmt.Scanln(&verb, &key); err != nil {
			break
		}
		value := strings.Repeat(key, 40)
		if verb == "put" {
			check(store.Update(func(t *badger.Txn) error { return t.Set([]byte(key), []byte(value)) }))
		}
		fmt.Println(compare(store, key, value))
	}
	check(store.Close())
}

func compare(store *badger.DB, key string, value string) string {
	transaction := store.NewTransaction(false)
	defer transaction.Discard()
	item, err := transaction.Get([]byte(key))
	if err == badger.ErrKeyNotFound {
		return "missing"
	}
	check(err)
	found, err := item.ValueCopy(nil)
	check(err)
	if string(found) != value {
		return "wrong"
	}
	return "ok"
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
