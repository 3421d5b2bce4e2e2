"""What the gateways that ask by a Lua script must do besides the Contract: a mixin for a GatewayCase."""

import socket
import threading
import types

from harness import HTTP_PORT, patience


class Scripted:
    def test_a_key_is_marked_as_a_secret_and_an_address_is_not(self):
        """Reads the checks on their way to the node."""
        node, checks = self.beside(5), []
        tap = self.enterContext(socket.create_server((self.subnet.host(9), HTTP_PORT)))
        tap.settimeout(20 * patience())

        def pass_on():
            for _ in range(2):
                with tap.accept()[0] as gateway, socket.create_connection((node.address, HTTP_PORT)) as onward:
                    checks.append(gateway.recv(4096))
                    onward.sendall(checks[-1])
                    # Without this header, a gateway could send its next check on the connection that is about to close.
                    gateway.sendall(onward.recv(4096).replace(b"\r\n", b"\r\nConnection: close\r\n", 1))

        threading.Thread(target=pass_on, daemon=True).start()
        self.gateway(types.SimpleNamespace(address=self.subnet.host(9)), variant="tcp")
        with self.client() as client:
            self.assert_allowed(client.get(key="alice"), 4)
            self.assert_allowed(client.get(), 4)
        self.assertEqual([b"\r\nstarling-secret: principal\r\n" in check.lower() for check in checks], [True, False])
