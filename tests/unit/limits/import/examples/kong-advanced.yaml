_format_version: "3.0"
consumer_groups:
- name: gold
  plugins:
  - name: rate-limiting-advanced
    config:
      limit: [10, 100]
      window_size: [10, 60]
      window_type: sliding
      identifier: consumer
      sync_rate: -1
      namespace: example
