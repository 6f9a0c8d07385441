"""A consumer of pgoutput."""

import struct

from .run import check
from .wire import Session, message


class Stream:
    def __init__(self, port, slot, start=0, settings="", publication="p"):
        self.session = Session(port, timeout=60, options={"replication": "database"})
        self.session.query(settings)
        command = (f"START_REPLICATION SLOT {slot} LOGICAL {start >> 32:X}/{start & 0xFFFFFFFF:X} "
                   f"(proto_version '1', publication_names '{publication}')")
        self.session.send(message("Q", command.encode() + b"\0"))
        check(self.session.receive()[0] == "W", "the stream does not start")

    def transaction(self):
        """The positions and contents of the messages up to the next commit, or the error that ends the stream."""
        messages = []
        while not messages or messages[-1][1][:1] != b"C":
            kind, body = self.session.receive()
            if kind == "E":
                return body
            if body[:1] == b"w":
                messages.append((struct.unpack_from("!Q", body, 1)[0], body[25:]))
        return messages
