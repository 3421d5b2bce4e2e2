"""Starts a node as Envoy Gateway v1.9 starts its rate limit service (internal/infrastructure/kubernetes/ratelimit/resource.go)."""

from harness import binary


def program(directory):
    link = directory / "ratelimit"
    if not link.exists():
        link.symlink_to(binary())
    return str(link)


def environment(server, certs):
    return {"RUNTIME_ROOT": "/data", "RUNTIME_SUBDIRECTORY": "ratelimit", "RUNTIME_IGNOREDOTFILES": "true", "RUNTIME_WATCH_ROOT": "false",
            "LOG_LEVEL": "info", "USE_STATSD": "false", "CONFIG_TYPE": "GRPC_XDS_SOTW", "CONFIG_GRPC_XDS_SERVER_URL": server,
            "CONFIG_GRPC_XDS_NODE_ID": "envoy-ratelimit", "GRPC_SERVER_USE_TLS": "true", "GRPC_SERVER_TLS_CERT": f"{certs}/tls.crt",
            "GRPC_SERVER_TLS_KEY": f"{certs}/tls.key", "GRPC_SERVER_TLS_CA_CERT": f"{certs}/ca.crt", "CONFIG_GRPC_XDS_SERVER_USE_TLS": "true",
            "CONFIG_GRPC_XDS_CLIENT_TLS_CERT": f"{certs}/tls.crt", "CONFIG_GRPC_XDS_CLIENT_TLS_KEY": f"{certs}/tls.key",
            "CONFIG_GRPC_XDS_SERVER_TLS_CACERT": f"{certs}/ca.crt", "FORCE_START_WITHOUT_INITIAL_CONFIG": "true", "REDIS_SOCKET_TYPE": "tcp",
            "REDIS_URL": "unused:6379", "USE_PROMETHEUS": "true", "PROMETHEUS_ADDR": ":19001",
            "PROMETHEUS_MAPPER_YAML": "/etc/statsd-exporter/conf.yaml"}
