"""Starts, watches and stops cluster/load.py, the process that sends the clients' requests."""

import asyncio
import json
import os
import pathlib
import subprocess
import sys

from cluster.gateway import gateway_port
from cluster.service import cluster_ip, service_port
from launch.process import last_lines, spawn

program = pathlib.Path(__file__).resolve().parent / "load.py"
principal = "load"
requests_per_node_connection = 50
line_bytes_max = 64 * 1024 * 1024


class LoadFailed(Exception):
    """The clients ended before they were stopped."""


def targets(gateway):
    """Where the requests go: to the gateway, and directly to the Service of the nodes."""
    found = [{"name": "nodes", "host": cluster_ip, "port": service_port, "path": f"/v1/check?principal={principal}",
              "requests_per_connection": requests_per_node_connection}]
    if gateway is not None:
        found.append({"name": "gateway", "host": gateway.address, "port": gateway_port, "path": "/",
                      "headers": {"X-Api-Key": principal}})
    return found


class Clients:
    def __init__(self, directory, rate, window_s, where, tell):
        self._log_path = os.path.join(directory, "clients.log")
        self._process = spawn([sys.executable, "-B", program], self._log_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._say({"rate": rate, "window_s": window_s, "targets": where})
        self._tell = tell
        self.reading = asyncio.create_task(self._read())      # its result is the final report of the clients

    async def stop(self, delay_s):
        """Stops the clients and returns their final report, after all answers have arrived. `delay_s`: interval for `burst`,
        see cluster/load.py."""
        self._say({"stop": True, "delay_s": delay_s})
        return await self.reading

    def ended(self):
        return self.reading.done()

    def close(self):
        self.reading.cancel()
        self._process.kill()
        self._process.wait()

    def _say(self, what):
        try:
            self._process.stdin.write(json.dumps(what).encode() + b"\n")
            self._process.stdin.flush()
        except BrokenPipeError:
            pass      # `_read` reports the same problem in more detail

    async def _read(self):
        lines = asyncio.StreamReader(limit=line_bytes_max)
        transport, _ = await asyncio.get_running_loop().connect_read_pipe(
            lambda: asyncio.StreamReaderProtocol(lines), self._process.stdout)
        try:
            while line := await lines.readline():
                said = json.loads(line)
                if "targets" in said:
                    return said
                self._tell(said)
            raise LoadFailed(f"expected the clients to go on until told to stop, found: {' '.join(last_lines(self._log_path, 5))}")
        finally:
            transport.close()
