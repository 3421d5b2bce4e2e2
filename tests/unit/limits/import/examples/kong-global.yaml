_format_version: "3.0"
plugins:
- name: rate-limiting
  config:
    second: 5
    hour: 1000
    policy: local
