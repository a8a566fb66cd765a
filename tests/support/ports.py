"""Ports for the servers that a script starts."""

import atexit
import socket


def reserved_port() -> int:
    """A port that is free in IPv4 and IPv6, and that the system gives to nobody else until the script ends.

    It stays bound without listening, so a server that sets SO_REUSEADDR can listen there, also after a restart.
    """
    has_ipv6 = socket.has_dualstack_ipv6()
    holder = socket.socket(socket.AF_INET6 if has_ipv6 else socket.AF_INET)
    atexit.register(holder.close)
    if has_ipv6:
        holder.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("", 0))
    return int(holder.getsockname()[1])
