// Asks a Starling node before each request of an Express 5 application, and reports its end. See docs/applications.md.
import { setTimeout as sleep } from "node:timers/promises";

const wholeUnits = /^(hits|requests|bytes|estimated|(input_|output_|cached_|cache_write_)?tokens)$/;
const currencies = /^(usd|eur|gbp|chf|jpy|cny|inr|krw|brl|cad|aud)$/;
const retriesMax = 5;
const timeoutMs = 2000;
const tickMs = 100;
const abandonedMsMax = 30_000; // Some handlers never end a response whose client has left.
const calls = new WeakMap(); // A request has one for each middleware that it has passed.

/** Limits each request by its `keys`, unless `skip` returns true for it. Both may be async. */
export function limit(node, keys, failOpen = true, skip = () => false) {
  const checkUrl = new URL("/v1/check", node);
  const reportUrl = new URL("/v1/report", node);
  const passed = new WeakSet(); // An internal redirect brings a request here again.

  return async (request, response, next) => {
    if (passed.has(request) || (await skip(request))) return next();
    const query = queryOf(await keys(request));
    const { status, headers, body } = await ask("GET", checkUrl, query);
    if (status === 400) console.warn(`starling refuses a check: ${body}`);
    for (const [name, value] of headers) {
      if (/ratelimit|retry|anew/.test(name)) response.set(name, value);
    }
    if (status !== 200 && !(status >= 500 && failOpen)) return response.status(status).type("json").send(body);

    passed.add(request);
    const call = new Call(reportUrl, query, headers.get("starling-lease"));
    calls.set(request, [...(calls.get(request) ?? []), call]);
    if (request.socket?.destroyed) return call.end(); // The client has left during the check.
    let isHandled = false;
    response.once("close", async () => {
      // Until the headers are sent, statusCode is 200 whatever the outcome.
      let outcome = response.headersSent ? response.statusCode : "";
      if (isHandled && !response.headersSent) outcome = await statusAfterHangUp(response);
      await call.end(outcome);
    });
    if (headers.has("starling-wait")) await sleep(Number(headers.get("starling-wait")));
    isHandled = !call.hasEnded;
    if (isHandled) next();
  };
}

/** Waits until the handler ends a closed response. No event tells of that. */
function statusAfterHangUp(response) {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, abandonedMsMax, "").unref();
    const end = response.end;
    response.end = (...parts) => {
      clearTimeout(timer);
      // A 5xx or an empty 200 may only mean that the handler gave up. Reporting it would make a guess free.
      const status = response.statusCode;
      resolve(status >= 500 || (status === 200 && !parts[0]?.length) ? "" : status);
      return end.apply(response, parts);
    };
  });
}

/** Adds amounts, such as `{ tokens: 1200 }`, to the report of this request. */
export function addCost(request, { model, ...amounts }) {
  for (const [name, amount] of Object.entries(amounts)) {
    if (!Number.isFinite(amount)) throw new TypeError(`starling: expected a finite number for ${name}, found ${kindOf(amount)}`);
    if (wholeUnits.test(name) || currencies.test(name)) continue;
    console.warn(`starling: expected a unit such as tokens or usd, found ${name}; it is not counted`);
    delete amounts[name];
  }
  for (const call of calls.get(request) ?? []) call.add(model, amounts);
}

class Call {
  amounts = new Map();
  hasEnded = false;

  constructor(url, query, lease) {
    Object.assign(this, { url, query, lease });
  }

  add(model, amounts) {
    this.model = model ?? this.model;
    for (const [name, amount] of Object.entries(amounts)) this.amounts.set(name, (this.amounts.get(name) ?? 0) + amount);
    if (this.hasEnded) this.end(); // A handler goes on after a hang-up, and its cost still counts.
  }

  /** Reports what has not been reported yet. */
  async end(status = "") {
    this.hasEnded = true;
    if (!this.lease && this.amounts.size === 0) return;
    const report = new URLSearchParams(this.lease ? { "starling-lease": this.lease, status } : this.query);
    report.delete("hits");
    for (const [name, amount] of this.amounts) report.set(name, wholeUnits.test(name) ? Math.ceil(amount) : Number(amount.toFixed(6)));
    if (this.model) report.set("model", this.model);
    this.lease = null;
    this.amounts.clear();
    await this.send(report, retriesMax);
  }

  /** Waits only for the first try. A report with a lease counts once, so it can be repeated while a node restarts. */
  async send(report, retries) {
    const answer = await ask("POST", this.url, report);
    const mayRetry = [502, 503, 504].includes(answer.status) && report.has("starling-lease") && retries > 0;
    if (mayRetry) setTimeout(() => this.send(report, retries - 1), 1000);
    else if (answer.status !== 200) console.warn(`starling has not taken a report: ${answer.status} ${answer.body}`);
  }
}

async function ask(method, url, query) {
  // A handler that blocks the event loop costs only one tick, so the node is not taken for dead.
  const timeout = new AbortController();
  let waitedMs = 0;
  const ticks = setInterval(() => {
    waitedMs += tickMs;
    if (waitedMs >= timeoutMs) timeout.abort(new DOMException("no answer", "TimeoutError"));
  }, tickMs);
  try {
    // A check can overtake the report of the caller's last call. With this header, the node waits for that.
    const answer = await fetch(`${url}?${query}`, { method, headers: { "Starling-Ask-Twice": "1" }, signal: timeout.signal });
    return { status: answer.status, headers: answer.headers, body: await answer.text() };
  } catch (error) {
    console.warn(`starling does not answer: ${error.cause ?? error.name}`); // Its own text can have the keys.
    return { status: 503, headers: new Headers(), body: "{}" };
  } finally {
    clearInterval(ticks);
  }
}

function queryOf(keys) {
  if (kindOf(keys) !== "Object") {
    throw new TypeError(`starling: expected an object of keys, found ${kindOf(keys)}; to exempt a request, use \`skip\``);
  }
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(keys)) {
    if (value == null && /^(hits$|starling-)/.test(key)) continue;
    const text = String(value ?? ""); // Without the key, its rule would not apply.
    // An object with a text of its own, such as a database's id, names a caller. A promise does not.
    if (typeof value === "function" || (typeof value === "object" && text.startsWith("[object "))) {
      throw new TypeError(`starling: expected a string, a number or null for ${key}, found ${kindOf(value)}`);
    }
    query.set(key, text.slice(0, 4096)); // A huge key must not make the check fail.
  }
  return query;
}

function kindOf(value) {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
