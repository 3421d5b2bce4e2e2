# Limits of Azure API Management as rules for policy.xml. Keep those that you have; docs/azure.md explains them.
rules:
  # <rate-limit-by-key calls="10" renewal-period="60" counter-key="@(context.Subscription.Id)" />
  - name: rate
    match: {principal: "*"}
    limits: [{requests: 10, per: 60s, burst: 10}]

  # <quota-by-key calls="10000" renewal-period="2629800" increment-condition="@(context.Response.StatusCode &lt; 400)" ... />
  - name: quota
    match: {principal: "*"}
    limits: [{requests: 10000, per: month}]
    count_statuses: [2xx, 3xx]
    admission: confirmed        # count_statuses would make the rule strict, and late peers could delay or deny calls
    lease: 5m

  # <quota-by-key bandwidth="40000" renewal-period="3600" ... />
  - name: bandwidth
    match: {principal: "*"}
    limits: [{bytes: 40960000, per: 3600s}]
    expected_cost: 10000        # of a call that is running
    lease: 5m

  # <llm-token-limit tokens-per-minute="5000" token-quota="100000" token-quota-period="Monthly" ... />
  - name: tokens
    match: {principal: "*"}
    limits: [{tokens: 5000, per: 60s, burst: 5000}, {tokens: 100000, per: month}]
    expected_cost: 500
    lease: 5m
