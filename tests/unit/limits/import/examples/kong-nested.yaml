_format_version: "3.0"
services:
- name: example-service
  url: http://upstream.example
  plugins:
  - name: rate-limiting
    config: {minute: 5, limit_by: ip, policy: local}
  routes:
  - name: example-route
    paths: [/mock]
    plugins:
    - name: rate-limiting
      config: {second: 1, limit_by: service}
    - name: key-auth
consumers:
- username: jsmith
  plugins:
  - name: rate-limiting
    config: {second: 5, month: 30000}
plugins:
- name: rate-limiting
  service: example-service
  consumer: jsmith
  config: {minute: 50, limit_by: header, header_name: X-Api-Key}
- name: rate-limiting
  enabled: false
  config: {minute: 1}
