"""Random workloads, and the models that check their results against the manual."""
