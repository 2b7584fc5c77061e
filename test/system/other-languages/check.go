// Writes and reads back edge-case data, then writes continuously until it is stopped.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
)

func main() {
	ctx := context.Background()
	store := &Store{Addresses: strings.Split(os.Getenv("KVORUM_URL"), ",")}
	get := func(key string) ([]byte, bool) {
		value, found, err := store.Get(ctx, key)
		if err != nil {
			log.Fatal(err)
		}
		return value, found
	}
	put := func(key string, value []byte) {
		if version, err := store.Put(ctx, key, value); err != nil || version == "" {
			log.Fatal(version, err)
		}
	}
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	for key, value := range map[string][]byte{"go a/../b +é": all, "go empty": {}} {
		put(key, value)
		if read, found := get(key); !found || !bytes.Equal(read, value) {
			log.Fatal(key, " came back as ", read)
		}
	}
	if _, found := get("go absent"); found {
		log.Fatal("an absent key has a value")
	}
	fmt.Println("ready")
	number := 0
	for _, isOver := get("stop"); !isOver; _, isOver = get("stop") {
		number++
		put("number", []byte(strconv.Itoa(number)))
	}
	fmt.Println("last", number)
}
