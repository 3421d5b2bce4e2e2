"""A real Kubernetes without a container engine, in a network namespace that has no route out."""
