// Asks a Starling node before each request of an Express 5 application. See docs/applications.md.
export function limit(node, keys, failOpen = true) {
  return async (request, response, next) => {
    // This is outside of `try`, so that a request which makes `keys` throw does not pass.
    const url = new URL("/v1/check", node);
    for (const [key, value] of Object.entries(keys(request))) {
      url.searchParams.set(key, String(value).slice(0, 4096)); // A huge key must not make the check fail.
    }
    let answer, body;
    try {
      answer = await fetch(url, { signal: AbortSignal.timeout(2000) });
      body = await answer.text(); // The connection is reused only after its body is read.
    } catch (error) {
      console.warn(`starling does not answer: ${error.cause ?? error}`);
      return failOpen ? next() : response.sendStatus(503);
    }
    for (const [name, value] of answer.headers) {
      if (/ratelimit|retry|anew/.test(name)) response.set(name, value);
    }
    if (answer.status === 200 || (answer.status >= 500 && failOpen)) return next();
    response.status(answer.status).type("json").send(body);
  };
}
