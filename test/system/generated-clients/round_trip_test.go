// Writes and reads back values with the generated Go client.
// The generated client cannot send an empty value.
package openapi

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestRoundTrip(t *testing.T) {
	configuration := NewConfiguration()
	configuration.Servers = ServerConfigurations{{URL: os.Getenv("KVORUM_URL")}}
	api := NewAPIClient(configuration).DefaultAPI
	key, value := "go a/../b +é", make([]byte, 256)
	for i := range value {
		value[i] = byte(i)
	}
	path := filepath.Join(t.TempDir(), "value")
	if err := os.WriteFile(path, value, 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	receipt, _, err := api.PutValue(context.Background()).Key(key).Body(file).Execute()
	if err != nil || receipt.Key != key {
		t.Fatal(receipt, err)
	}
	got, _, err := api.GetValue(context.Background()).Key(key).Execute()
	if err != nil {
		t.Fatal(err)
	}
	read, err := io.ReadAll(got)
	if err != nil || !bytes.Equal(read, value) {
		t.Fatal(read, err)
	}
}
