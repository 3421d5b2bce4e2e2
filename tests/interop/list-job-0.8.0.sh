#!/bin/bash
# The hourly job as docs/blocks.md of 0.8.0 printed it. Users have copied it, so it must keep working.
set -euo pipefail
byte='(25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])'
if grep -Ev "^\s*(($byte\.){3}$byte(/(3[0-2]|[12]?[0-9]))?)?\s*(#|$)" own.txt; then
  echo 'own.txt: expected one IPv4 network per line' >&2; exit 1
fi
xargs curl -fsSL --fail-early -w '\n' < lists.txt | grep -Eo '^([0-9]+\.){3}[0-9]+(/[0-9]+)?' > listed.txt
iprange listed.txt --except own.txt > networks.txt
jq -Rn --arg day "$(date -ud '2 days' +%F)" '[inputs | {kind: "blocking", match: {client_ip: .}, expires: $day}]' networks.txt |
  starling override load - --sync --force --as lists
