package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"math"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limit asks a Starling node before each request to next, and reports its end. A request is exempt if a
// function in skip returns true for it. See docs/applications.md.
func Limit(next http.Handler, node string, keys func(*http.Request) url.Values, failOpen bool, skip ...func(*http.Request) bool) http.HandlerFunc {
	if address, err := url.Parse(node); err != nil || address.Host == "" || (address.Scheme != "http" && address.Scheme != "https") {
		log.Panicf("starling: expected an address such as http://127.0.0.1:8080, found %q", node)
	}
	node = strings.TrimRight(node, "/")
	passedOn := regexp.MustCompile("(?i)ratelimit|retry|anew")
	passedKey := new(byte)
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Context().Value(passedKey) != nil { // An internal redirect has brought the request here again.
			next.ServeHTTP(w, r)
			return
		}
		var query url.Values
		isExempt := false
		fits := starlingKeepingBody(r, func() {
			isExempt = slices.ContainsFunc(skip, func(exempts func(*http.Request) bool) bool { return exempts(r) })
			if !isExempt {
				query = keys(r)
			}
		})
		if !fits { // A client must not hide its key behind padding.
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			fmt.Fprintf(w, `{"message":"expected a body of at most %d bytes"}`, StarlingBodyBytesMax)
			return
		}
		if isExempt {
			next.ServeHTTP(w, r)
			return
		}
		status, header, body := askStarling(http.MethodGet, node+"/v1/check", query)
		if status == http.StatusBadRequest {
			log.Printf("starling refuses a check: %s", body)
		}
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

		call := &starlingCall{outer: starlingCallOf(r), node: node, query: query, lease: header.Get("Starling-Lease"), amounts: map[string]float64{}}
		watched := &starlingWriter{ResponseWriter: w, request: r}
		if call.lease != "" {
			w = watched
		}
		defer func() {
			watched.note(http.StatusInternalServerError) // Only a panic or a hang-up has left it open.
			call.end(watched.status)
		}()
		if waitMs, _ := strconv.Atoi(header.Get("Starling-Wait")); waitMs > 0 {
			select {
			case <-time.After(time.Duration(waitMs) * time.Millisecond):
			case <-r.Context().Done():
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
		}
		copied := r.WithContext(context.WithValue(context.WithValue(r.Context(), passedKey, true), starlingKey{}, call))
		defer func() { r.MultipartForm = copied.MultipartForm }() // net/http deletes only the uploads of the original.
		next.ServeHTTP(w, copied)
		if r.Context().Err() == nil {
			watched.note(http.StatusOK)
		}
	}
}

// StarlingBodyBytesMax is how much of a body the functions keys and skip may read. net/http has the same bound for forms.
var StarlingBodyBytesMax = 10 << 20

// starlingKeepingBody calls read, and then puts back what it has read of the body. It returns false if that is too much.
func starlingKeepingBody(r *http.Request, read func()) bool {
	if r.Body == nil || r.Body == http.NoBody {
		read()
		return true
	}
	body := &starlingBody{ReadCloser: r.Body, request: r, isKeeping: true}
	r.Body = body
	read()
	body.isKeeping = false
	switch {
	case r.Body != body: // The application has put the body back itself.
	case body.kept.Len() == 0:
		r.Body = body.ReadCloser // net/http looks at its type.
	default:
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(&body.kept, body), body}
	}
	return body.kept.Len() <= StarlingBodyBytesMax && (!body.isDropped || r.MultipartForm != nil)
}

type starlingBody struct {
	io.ReadCloser
	request              *http.Request
	kept                 bytes.Buffer
	isKeeping, isDropped bool
}

func (body *starlingBody) Read(into []byte) (int, error) {
	if !body.isKeeping {
		return body.ReadCloser.Read(into)
	}
	if body.kept.Len() > StarlingBodyBytesMax {
		return 0, &http.MaxBytesError{Limit: int64(StarlingBodyBytesMax)}
	}
	count, err := body.ReadCloser.Read(into)
	body.kept.Write(into[:count])
	// FormValue reads a whole upload. It bounds its own memory, and leaves the parts in MultipartForm for the handler.
	r := body.request
	if body.kept.Len() > StarlingBodyBytesMax && r.Form != nil && strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data") {
		body.kept, body.isKeeping, body.isDropped = bytes.Buffer{}, false, true
	}
	return count, err
}

func (body *starlingBody) Close() error {
	if body.isKeeping {
		return nil
	}
	return body.ReadCloser.Close()
}

var (
	starlingWholeUnits = regexp.MustCompile("^(hits|requests|bytes|estimated|(input_|output_|cached_|cache_write_)?tokens)$")
	starlingCurrencies = regexp.MustCompile("^(usd|eur|gbp|chf|jpy|cny|inr|krw|brl|cad|aud)$")
)

// AddCost adds an amount, such as 1200 "tokens", to the report of r. After that report, it sends another.
func AddCost(r *http.Request, name string, amount float64) {
	if math.IsNaN(amount) || math.IsInf(amount, 0) {
		log.Printf("starling: expected a finite number for %s, found %v; it is not counted", name, amount)
		return
	}
	if !starlingWholeUnits.MatchString(name) && !starlingCurrencies.MatchString(name) {
		log.Printf("starling: expected a unit such as tokens or usd, found %s; it is not counted", name)
		return
	}
	for call := starlingCallOf(r); call != nil; call = call.outer {
		call.mutex.Lock()
		call.amounts[name] += amount
		if call.hasEnded { // A handler can outlive its response, as behind http.TimeoutHandler.
			go call.end(0)
		}
		call.mutex.Unlock()
	}
}

// SetCostModel names the model whose prices apply to the tokens of r. Call it before AddCost.
func SetCostModel(r *http.Request, model string) {
	for call := starlingCallOf(r); call != nil; call = call.outer {
		call.mutex.Lock()
		call.model = model
		call.mutex.Unlock()
	}
}

type starlingKey struct{}

type starlingCall struct {
	outer    *starlingCall // of an earlier Limit that the request has passed
	query    url.Values
	node     string
	mutex    sync.Mutex // guards the rest
	lease    string
	hasEnded bool
	model    string
	amounts  map[string]float64
}

func starlingCallOf(r *http.Request) *starlingCall {
	call, _ := r.Context().Value(starlingKey{}).(*starlingCall)
	return call
}

// end reports what has not been reported yet.
func (call *starlingCall) end(status int) {
	call.mutex.Lock()
	defer call.mutex.Unlock()
	call.hasEnded = true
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
		if starlingWholeUnits.MatchString(name) {
			amount = math.Ceil(amount)
		}
		report.Set(name, strings.TrimSuffix(strconv.FormatFloat(amount, 'f', 6, 64), ".000000"))
	}
	if call.model != "" {
		report.Set("model", call.model)
	}
	call.lease = ""
	clear(call.amounts)
	call.send(report, starlingRetriesMax)
}

const starlingRetriesMax = 5

// send waits only for the first try. A report with a lease counts once, so it can be repeated while a node restarts.
func (call *starlingCall) send(report url.Values, retries int) {
	answer, _, body := askStarling(http.MethodPost, call.node+"/v1/report", report)
	if answer >= 502 && answer <= 504 && report.Has("starling-lease") && retries > 0 {
		time.AfterFunc(time.Second, func() { call.send(report, retries-1) })
	} else if answer != http.StatusOK {
		log.Printf("starling has not taken a report: %d %s", answer, body)
	}
}

// The default transport keeps only two idle connections.
var starlingClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}

const starlingTimeout, starlingTick = 2 * time.Second, 100 * time.Millisecond

// starlingContext times out by ticks. A standstill of this process costs only one, so the node is not taken for dead.
func starlingContext() (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(context.Background())
	go func() {
		for waited := time.Duration(0); waited < starlingTimeout; waited += starlingTick {
			select {
			case <-time.After(starlingTick):
			case <-ctx.Done():
				return
			}
		}
		cancel(context.DeadlineExceeded)
	}()
	return ctx, cancel
}

// askStarling goes on after a hang-up, because a lease that it did not read could never be reported.
func askStarling(method, target string, query url.Values) (int, http.Header, []byte) {
	encoded := query.Encode()
	if len(encoded) > 1<<16 { // A huge key must not make the check fail.
		return http.StatusBadRequest, nil, []byte("{}")
	}
	var answer *http.Response
	ctx, cancel := starlingContext()
	defer cancel(nil)
	request, err := http.NewRequestWithContext(ctx, method, target+"?"+encoded, nil)
	if err == nil {
		// A check can overtake the report of the caller's last call. With this header, the node waits for that.
		request.Header.Set("Starling-Ask-Twice", "1")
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
	status  int
}

// After a hang-up, a 5xx or an empty 200 may only mean that the handler gave up. Reporting it would make a guess free.
func (w *starlingWriter) note(status int) {
	if status >= 500 && w.request.Context().Err() != nil {
		status = 499 // Nodes take this for an unknown status.
	}
	if w.status == 0 {
		w.status = status
	}
}

func (w *starlingWriter) WriteHeader(status int) {
	// Another status follows Early Hints. After a hang-up, a 200 is noted with its body.
	if status > http.StatusOK || (status == http.StatusOK && w.request.Context().Err() == nil) {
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
