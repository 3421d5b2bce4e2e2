package main

import (
	"io"
	"log"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"time"
)

// Limit asks a Starling node before each request to next. See docs/applications.md.
func Limit(next http.Handler, node string, keys func(*http.Request) url.Values, failOpen bool) http.HandlerFunc {
	// The default transport keeps only two idle connections.
	client := &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	passedOn := regexp.MustCompile("(?i)ratelimit|retry|anew")
	return func(w http.ResponseWriter, r *http.Request) {
		status, body, query := http.StatusServiceUnavailable, []byte("{}"), keys(r).Encode()
		if len(query) > 1<<16 { // A huge key must not make the check fail.
			status = http.StatusBadRequest
		} else if answer, err := client.Get(node + "/v1/check?" + query); err != nil {
			log.Print("starling does not answer: ", err.(*url.Error).Err) // The whole error has the keys.
		} else {
			status = answer.StatusCode
			body, _ = io.ReadAll(answer.Body) // The connection is reused only after its body is read.
			answer.Body.Close()
			maps.DeleteFunc(answer.Header, func(name string, _ []string) bool { return !passedOn.MatchString(name) })
			maps.Copy(w.Header(), answer.Header)
		}
		if status == http.StatusOK || status >= 500 && failOpen {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		w.Write(body)
	}
}
