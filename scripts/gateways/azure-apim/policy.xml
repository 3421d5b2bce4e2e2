<!--
  Azure API Management: this policy asks a Starling node about every request, for example from a self-hosted gateway.

  If the node runs in the same pod as that gateway, change the node's ports. The gateway itself listens on 8080 and 8081 (TCP) and
  on 4290 and 4291 (UDP). With the default port, the gateway would send the check to itself, and every request would pass. Set for
  the node's container:
      STARLING_HTTP_PORT=8090            STARLING_GRPC_PORT=8091
      POLICY_RATE_LIMIT_SYNC_PORT=4390   NEIGHBORHOOD_HEARTBEAT_PORT=4391     (the same on all nodes)
  The URL below uses port 8090. If the nodes run in their own pods, they keep their default ports, and the URL names their Service:
  http://starling.default.svc.cluster.local:8080

  Tested: the node's answers to requests in this format. Not tested: API Management itself.

  - timeout: in whole seconds. The default of 60 is far too long for a rate limit check.
  - ignore-error="true": if the node does not answer, the response is null and the request passes, with a trace.
  - The ID of a subscription is a name, not its key. If you count a key (context.Subscription.Key), add after set-method:
        <set-header name="Starling-Secret" exists-action="override"><value>principal</value></set-header>
  - EscapeDataString: without it, a client could add parameters to the check through its key.

  This file uses the policy format `xml`. In the portal's editor and in the format `rawxml`, write " and & instead of the entities
  in the `condition`.
-->
<policies>
  <inbound>
    <base />
    <send-request mode="new" response-variable-name="starling" timeout="1" ignore-error="true">
      <set-url>@("http://127.0.0.1:8090/v1/check?principal=" + System.Uri.EscapeDataString(
        context.Subscription != null ? context.Subscription.Id : context.Request.IpAddress))</set-url>
      <set-method>GET</set-method>
    </send-request>
    <choose>
      <when condition="@(context.Variables[&quot;starling&quot;] != null &amp;&amp; ((IResponse)context.Variables[&quot;starling&quot;]).StatusCode == 429)">
        <return-response>
          <set-status code="429" reason="Too Many Requests" />
          <set-header name="Retry-After" exists-action="override">
            <value>@(((IResponse)context.Variables["starling"]).Headers.GetValueOrDefault("Retry-After", "1"))</value>
          </set-header>
          <set-header name="Content-Type" exists-action="override">
            <value>application/json</value>
          </set-header>
          <set-body>{"message":"rate limit exceeded"}</set-body>
        </return-response>
      </when>
      <when condition="@(context.Variables[&quot;starling&quot;] == null || ((IResponse)context.Variables[&quot;starling&quot;]).StatusCode != 200)">
        <trace source="starling" severity="error">
          <message>no decision from the node; the request passes unchecked</message>
        </trace>
      </when>
    </choose>
  </inbound>
  <backend>
    <base />
  </backend>
  <outbound>
    <base />
  </outbound>
  <on-error>
    <base />
  </on-error>
</policies>
