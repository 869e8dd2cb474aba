// Reads addresses from standard input, and prints send, drop, later or unknown for each.
// Docs/sending/clients.md explains how to use `decide` in your own program.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

var nodes = strings.Fields(os.Getenv("QUELL_NODES"))
var first atomic.Int32
var client = http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

type result struct {
	Address, Decision string
	NotBefore         *string `json:"not_before"`
}

func ask(end context.Context, node string, addresses []string, body []byte) ([]result, error) {
	request, err := http.NewRequestWithContext(end, "POST", node+"/v1/check", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("QUELL_KEY"))
	request.Header.Set("Content-Type", "application/json")
	reply, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	var said struct{ Results []result }
	fits := reply.StatusCode == 200 && json.NewDecoder(reply.Body).Decode(&said) == nil && len(said.Results) == len(addresses)
	for i, one := range said.Results {
		fits = fits && one.Address == addresses[i]
	}
	if !fits {
		return nil, fmt.Errorf("no answer, status %d", reply.StatusCode)
	}
	return said.Results, nil
}

// Returns the result for each address that a node has decided, keyed by index.
func race(addresses []string, stream, topic string) map[int]string {
	body, _ := json.Marshal(map[string]any{"stream": stream, "topic": topic, "addresses": addresses})
	end, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	found, replies, start := map[int]string{}, make(chan []result, len(nodes)), int(first.Load())
	for asked, heard := 0, 0; len(found) < len(addresses) && heard < len(nodes) && end.Err() == nil; asked++ {
		if asked < len(nodes) {
			go func(at int) {
				results, err := ask(end, nodes[at], addresses, body)
				if err == nil {
					first.Store(int32(at))
				} else if end.Err() == nil {
					log.Print(nodes[at], ": ", err)
				}
				replies <- results
			}((start + asked) % len(nodes))
		}
		select {
		case <-time.After(250 * time.Millisecond):
		case results := <-replies:
			heard++
			for i, one := range results {
				switch {
				case found[i] != "":
				case one.NotBefore != nil:
					found[i] = "later"
				case one.Decision == "allow":
					found[i] = "send"
				case one.Decision == "deny":
					found[i] = "drop"
				}
			}
		}
	}
	return found
}

func decide(people []string, stream, topic string) map[string][]string {
	lists := map[string][]string{}
	for len(people) > 0 {
		batch := people
		if len(batch) > 500 {
			batch = batch[:500]
		}
		found := race(batch, stream, topic)
		for i, address := range batch {
			word, isKnown := found[i]
			if !isKnown {
				word = "unknown"
			}
			lists[word] = append(lists[word], address)
		}
		people = people[len(batch):]
	}
	return lists
}

func main() {
	input := bufio.NewReader(os.Stdin)
	for line, _ := input.ReadString('\n'); line != ""; line, _ = input.ReadString('\n') {
		for word, people := range decide(strings.Fields(line), "marketing", "news") {
			for _, address := range people {
				fmt.Println(word, address)
			}
		}
	}
}
