package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limit asks a Starling node before each request to next, and reports its end. A request is exempt if a
// function in skip returns true for it. See docs/applications.md.
func Limit(next http.Handler, node string, keys func(*http.Request) url.Values, failOpen bool, skip ...func(*http.Request) bool) http.HandlerFunc {
	passedOn := regexp.MustCompile("(?i)ratelimit|retry|anew")
	return func(w http.ResponseWriter, r *http.Request) {
		for _, isExempt := range skip {
			if isExempt(r) {
				next.ServeHTTP(w, r)
				return
			}
		}
		query := keys(r)
		status, header, body := askStarling(http.MethodGet, node+"/v1/check", query)
		for name, values := range header {
			if passedOn.MatchString(name) {
				w.Header()[name] = values
			}
		}
		if status != http.StatusOK && !(status >= 500 && failOpen) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			w.Write(body)
			return
		}

		call := &starlingCall{outer: starlingCallOf(r), query: query, lease: header.Get("Starling-Lease"), amounts: map[string]float64{}}
		watched := &starlingWriter{ResponseWriter: w, request: r}
		if call.lease != "" {
			w = watched
		}
		defer func() {
			watched.note(http.StatusInternalServerError) // Only a panic has left it open.
			call.end(node, watched.status)
		}()
		if waitMs, _ := strconv.Atoi(header.Get("Starling-Wait")); waitMs > 0 {
			select {
			case <-time.After(time.Duration(waitMs) * time.Millisecond):
			case <-r.Context().Done():
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), starlingKey{}, call)))
		watched.note(http.StatusOK)
	}
}

// AddCost adds an amount, such as 1200 "tokens", to the report of r. Call it before the handler returns.
func AddCost(r *http.Request, name string, amount float64) {
	for call := starlingCallOf(r); call != nil; call = call.outer {
		call.mutex.Lock()
		call.amounts[name] += amount
		call.mutex.Unlock()
	}
}

// SetCostModel names the model whose prices apply to the tokens of r.
func SetCostModel(r *http.Request, model string) {
	for call := starlingCallOf(r); call != nil; call = call.outer {
		call.mutex.Lock()
		call.model = model
		call.mutex.Unlock()
	}
}

type starlingKey struct{}

type starlingCall struct {
	outer   *starlingCall // of an earlier Limit that the request has passed
	query   url.Values
	lease   string
	mutex   sync.Mutex // guards the rest
	model   string
	amounts map[string]float64
}

func starlingCallOf(r *http.Request) *starlingCall {
	call, _ := r.Context().Value(starlingKey{}).(*starlingCall)
	return call
}

func (call *starlingCall) end(node string, status int) {
	call.mutex.Lock()
	defer call.mutex.Unlock()
	report := url.Values{}
	switch {
	case call.lease != "":
		report.Set("starling-lease", call.lease)
		report.Set("status", strconv.Itoa(status))
	case len(call.amounts) > 0:
		maps.Copy(report, call.query)
		report.Del("hits")
	default:
		return
	}
	for name, amount := range call.amounts {
		report.Set(name, strings.TrimSuffix(strconv.FormatFloat(amount, 'f', 6, 64), ".000000"))
	}
	if call.model != "" {
		report.Set("model", call.model)
	}
	if answer, _, body := askStarling(http.MethodPost, node+"/v1/report", report); answer != http.StatusOK {
		log.Printf("starling has not taken a report: %d %s", answer, body)
	}
}

// The default transport keeps only two idle connections.
var starlingClient = &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 256}}

// askStarling goes on after a hang-up, because a lease that it did not read could never be reported.
func askStarling(method, target string, query url.Values) (int, http.Header, []byte) {
	encoded := query.Encode()
	if len(encoded) > 1<<16 { // A huge key must not make the check fail.
		return http.StatusBadRequest, nil, []byte("{}")
	}
	var answer *http.Response
	request, err := http.NewRequest(method, target+"?"+encoded, nil)
	if err == nil {
		answer, err = starlingClient.Do(request)
	}
	if err != nil {
		log.Print("starling does not answer: ", errors.Unwrap(err)) // The whole error has the keys.
		return http.StatusServiceUnavailable, nil, []byte("{}")
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body) // The connection is reused only after its body is read.
	return answer.StatusCode, answer.Header, body
}

// starlingWriter notes the status of a response. It has the methods that streams and WebSockets look for.
type starlingWriter struct {
	http.ResponseWriter
	request *http.Request
	status  int // stays 0 if the client has left before
}

func (w *starlingWriter) note(status int) {
	if w.status == 0 && w.request.Context().Err() == nil {
		w.status = status
	}
}

func (w *starlingWriter) WriteHeader(status int) {
	if status >= http.StatusOK { // Another status follows Early Hints.
		w.note(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *starlingWriter) Write(body []byte) (int, error) {
	w.note(http.StatusOK)
	return w.ResponseWriter.Write(body)
}

func (w *starlingWriter) Flush() { w.FlushError() }

func (w *starlingWriter) FlushError() error {
	w.note(http.StatusOK)
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *starlingWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.note(http.StatusSwitchingProtocols)
	return http.NewResponseController(w.ResponseWriter).Hijack()
}

// CloseNotify is deprecated, but Gin's streams require it.
func (w *starlingWriter) CloseNotify() <-chan bool {
	closed := make(chan bool, 1)
	context.AfterFunc(w.request.Context(), func() { closed <- true })
	return closed
}

func (w *starlingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
