<!--
  Azure API Management: this policy asks a Starling node about every request, and reports its status and cost. docs/azure.md is the
  guide. Tested: the expressions, under Mono in a stand-in for the gateway. Not tested: API Management itself.

  If the node runs in the same pod as a self-hosted gateway, change the node's ports. The gateway itself listens on 8080 and 8081 (TCP)
  and on 4290 and 4291 (UDP). With the default port, the gateway would send the check to itself. Set for the node's container:
      STARLING_HTTP_PORT=8090            STARLING_GRPC_PORT=8091
      POLICY_RATE_LIMIT_SYNC_PORT=4390   NEIGHBORHOOD_HEARTBEAT_PORT=4391     (the same on all nodes)
  The URLs below use port 8090. If the nodes run in their own pods, they keep their default ports, and the URLs name their Service:
  http://starling.gateways.svc.cluster.local:8080

  - timeout: in whole seconds. The default of 60 is far too long for a rate limit check.
  - ignore-error="true": if the node does not answer, the response is null and the request passes, with a trace.
  - The ID of a subscription is a name, not its key. If you count a key (context.Subscription.Key), add after set-method:
        <set-header name="Starling-Secret" exists-action="override"><value>principal</value></set-header>
  - Without a subscription it counts the address. Set STARLING_ADDRESS_KEYS=principal, so that an IPv6 network is one client. Behind
    a load balancer, replace context.Request.IpAddress by the last value of X-Forwarded-For, or these clients share one limit.
  - client_ip is for limits and blocks by address. Behind a load balancer, it needs the same replacement.
  - EscapeDataString: without it, a client could add parameters to the check through its key.
  - Split: the ID of an API can end in ";rev=2". All revisions must share its limits.

  This file uses the policy format `xml`. The guide converts it for the portal's editor and the format `rawxml`.
-->
<policies>
  <inbound>
    <base />
    <!-- Your own policies go here. The check goes last, because a return-response after it would cancel the report. -->
    <choose>
      <!-- If several scopes have this policy, only the first asks. -->
      <when condition="@(!context.Variables.ContainsKey(&quot;starling-status&quot;))">
        <send-request mode="new" response-variable-name="starling" timeout="1" ignore-error="true">
          <set-url>@("http://127.0.0.1:8090/v1/check?principal="
            + System.Uri.EscapeDataString(context.Subscription != null ? context.Subscription.Id : context.Request.IpAddress)
            + "&amp;client_ip=" + System.Uri.EscapeDataString(context.Request.IpAddress ?? "")
            + "&amp;api=" + System.Uri.EscapeDataString(context.Api.Id.Split(';')[0])
            + (context.Operation != null ? "&amp;operation=" + System.Uri.EscapeDataString(context.Operation.Id) : "")
            + (context.Product != null ? "&amp;product=" + System.Uri.EscapeDataString(context.Product.Id) : ""))</set-url>
          <set-method>GET</set-method>
          <!-- An `exact` rule need not list these keys. -->
          <set-header name="Starling-Optional" exists-action="override"><value>api,operation,product,client_ip</value></set-header>
          <!-- An IPv6 network is one client. -->
          <set-header name="Starling-Address" exists-action="override"><value>client_ip</value></set-header>
          <!-- The report of the caller's last call may still be under way. -->
          <set-header name="Starling-Ask-Twice" exists-action="override"><value>1</value></set-header>
        </send-request>
        <set-variable name="starling-status" value="@(context.Variables[&quot;starling&quot;] == null ? 0 : ((IResponse)context.Variables[&quot;starling&quot;]).StatusCode)" />
        <choose>
          <when condition="@((int)context.Variables[&quot;starling-status&quot;] == 200)">
            <set-variable name="starling-lease" value="@(((IResponse)context.Variables[&quot;starling&quot;]).Headers.GetValueOrDefault(&quot;Starling-Lease&quot;, &quot;&quot;))" />
          </when>
          <when condition="@((int)context.Variables[&quot;starling-status&quot;] >= 400 &amp;&amp; (int)context.Variables[&quot;starling-status&quot;] &lt; 500)">
            <!-- The node's answer as it is. A spent month has Starling-Begins-Anew instead of Retry-After, so that no client sleeps for
                 weeks. A check that the node refuses must not pass either. -->
            <return-response response-variable-name="starling" />
          </when>
          <otherwise>
            <trace source="starling" severity="error">
              <message>no decision from the node; the request passes unchecked</message>
            </trace>
            <!-- To refuse the request instead, add:
            <return-response><set-status code="503" reason="Service Unavailable" /></return-response>
            -->
          </otherwise>
        </choose>
      </when>
    </choose>
  </inbound>
  <backend>
    <base />
  </backend>
  <outbound>
    <!-- The report goes first, because another policy may change the answer or end the pipeline. -->
    <choose>
      <when condition="@(context.Variables.GetValueOrDefault&lt;string>(&quot;starling-lease&quot;, &quot;&quot;) != &quot;&quot;)">
        <!-- A body in chunks has no length here. Only JSON is read, so that no stream is held back; `-` is "not known".
             OpenAI, Bedrock and Gemini give a total; in Gemini's arrays the last one counts. Anthropic and Ollama give only parts.
             If Anthropic lists the steps of a call, the fields beside that list leave some out. -->
        <set-variable name="starling-cost" value="@{
          if (context.Response.StatusCode >= 400) { return &quot;bytes=0&amp;tokens=0&quot;; }
          long bytes = long.Parse(context.Request.Headers.GetValueOrDefault(&quot;Content-Length&quot;, &quot;0&quot;))
            + long.Parse(context.Response.Headers.GetValueOrDefault(&quot;Content-Length&quot;, &quot;0&quot;));
          string type = context.Response.Headers.GetValueOrDefault(&quot;Content-Type&quot;, &quot;&quot;);
          string tokens = type.Contains(&quot;json&quot;) || type.Contains(&quot;event-stream&quot;) ? &quot;-&quot; : &quot;0&quot;;
          if (context.Variables.ContainsKey(&quot;starling-tokens&quot;)) {
            tokens = System.Uri.EscapeDataString(&quot;&quot; + context.Variables[&quot;starling-tokens&quot;]);
          } else if (type.StartsWith(&quot;application/json&quot;)) {
            try {
              JToken answer = context.Response.Body.As&lt;JToken>(preserveContent: true);
              if (answer.Type == JTokenType.Array &amp;&amp; answer.HasValues) { answer = answer.Last; }
              long parts = ((long?)answer.SelectToken(&quot;prompt_eval_count&quot;) ?? 0) + ((long?)answer.SelectToken(&quot;eval_count&quot;) ?? 0);
              foreach (string field in new [] { &quot;input&quot;, &quot;output&quot;, &quot;cache_read_input&quot;, &quot;cache_creation_input&quot; }) {
                long steps = answer.SelectTokens(&quot;usage.iterations[*].&quot; + field + &quot;_tokens&quot;).Sum(count => (long?)count ?? 0);
                parts += Math.Max(steps, (long?)answer.SelectToken(&quot;usage.&quot; + field + &quot;_tokens&quot;) ?? 0);
              }
              tokens = ((long?)answer.SelectToken(&quot;usage.total_tokens&quot;) ?? (long?)answer.SelectToken(&quot;usage.totalTokens&quot;)
                ?? (long?)answer.SelectToken(&quot;usageMetadata.totalTokenCount&quot;) ?? parts).ToString();
            } catch (Exception) { }
          }
          return &quot;bytes=&quot; + bytes + &quot;&amp;tokens=&quot; + tokens;
        }" />
        <send-one-way-request mode="new" timeout="5">
          <set-url>@("http://127.0.0.1:8090/v1/report?starling-lease=" + context.Variables["starling-lease"]
            + "&amp;status=" + context.Response.StatusCode + "&amp;" + context.Variables["starling-cost"])</set-url>
          <set-method>POST</set-method>
        </send-one-way-request>
        <set-variable name="starling-lease" value="@(&quot;&quot;)" />
      </when>
    </choose>
    <!-- The client learns what remains. The node sends no such headers if no rule applies. -->
    <choose>
      <when condition="@(context.Variables.GetValueOrDefault&lt;int>(&quot;starling-status&quot;, 0) == 200
          &amp;&amp; ((IResponse)context.Variables[&quot;starling&quot;]).Headers.ContainsKey(&quot;X-RateLimit-Limit&quot;))">
        <set-header name="X-RateLimit-Limit" exists-action="override">
          <value>@(((IResponse)context.Variables["starling"]).Headers.GetValueOrDefault("X-RateLimit-Limit", ""))</value>
        </set-header>
        <set-header name="X-RateLimit-Remaining" exists-action="override">
          <value>@(((IResponse)context.Variables["starling"]).Headers.GetValueOrDefault("X-RateLimit-Remaining", ""))</value>
        </set-header>
        <set-header name="X-RateLimit-Reset" exists-action="override">
          <value>@(((IResponse)context.Variables["starling"]).Headers.GetValueOrDefault("X-RateLimit-Reset", ""))</value>
        </set-header>
      </when>
    </choose>
    <choose>
      <when condition="@(context.Variables.GetValueOrDefault&lt;int>(&quot;starling-status&quot;, 0) == 200
          &amp;&amp; ((IResponse)context.Variables[&quot;starling&quot;]).Headers.ContainsKey(&quot;RateLimit&quot;))">
        <set-header name="RateLimit" exists-action="override">
          <value>@(((IResponse)context.Variables["starling"]).Headers.GetValueOrDefault("RateLimit", ""))</value>
        </set-header>
        <set-header name="RateLimit-Policy" exists-action="override">
          <value>@(((IResponse)context.Variables["starling"]).Headers.GetValueOrDefault("RateLimit-Policy", ""))</value>
        </set-header>
      </when>
    </choose>
    <base />
  </outbound>
  <on-error>
    <!-- After an error the outbound part does not run. A client that hangs up gets no status, so its request stays counted. -->
    <choose>
      <when condition="@(context.Variables.GetValueOrDefault&lt;string>(&quot;starling-lease&quot;, &quot;&quot;) != &quot;&quot;)">
        <send-one-way-request mode="new" timeout="5">
          <set-url>@("http://127.0.0.1:8090/v1/report?starling-lease=" + context.Variables["starling-lease"] + "&amp;bytes=-&amp;tokens=-"
            + (context.LastError.Reason == "ClientConnectionFailure" ? "" : "&amp;status=" + context.Response.StatusCode))</set-url>
          <set-method>POST</set-method>
        </send-one-way-request>
        <set-variable name="starling-lease" value="@(&quot;&quot;)" />
      </when>
    </choose>
    <!-- This goes last, because an inherited error page with return-response would cancel the report. -->
    <base />
  </on-error>
</policies>
