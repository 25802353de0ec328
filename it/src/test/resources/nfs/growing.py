"""growing.py FILE_ELSEWHERE FILE_ON_GATEWAY ADDRESS EXPORTED_DIRECTORY

Appends to a file on one host, and then reads it with sendfile(2) on the gateway, which goes by the
kernel's size. An NFS 3 client (RFC 1813) keeps asking for the file's attributes meanwhile.
Prints the number of short reads.
"""
import os
import signal
import socket
import struct
import sys

MOUNT, MNT, NFS, GETATTR, LOOKUP = 100005, 1, 100003, 1, 3
elsewhere, on_gateway, address, directory = sys.argv[1:]


def opaque(data):
    return struct.pack(">I", len(data)) + data + bytes(-len(data) % 4)


def call(server, program, procedure, body):
    """Returns the file handle at the start of the result, if it has one."""
    request = os.urandom(4) + struct.pack(">14I", 0, 2, program, 3, procedure, 1, 20, 0, 0, 1000, 1000, 0, 0, 0) + body
    server.sendall(struct.pack(">I", 1 << 31 | len(request)) + request)
    (length,) = struct.unpack(">I", server.recv(4, socket.MSG_WAITALL))
    reply = server.recv(length & ~(1 << 31), socket.MSG_WAITALL)
    assert reply[24:28] == bytes(4), reply
    return reply[32 : 32 + reply[31]]


def ask_for_ever():
    handle = call(socket.create_connection((address, 20048)), MOUNT, MNT, opaque(directory.encode()))
    server = socket.create_connection((address, 2049))
    handle = call(server, NFS, LOOKUP, opaque(handle) + opaque(os.path.basename(on_gateway).encode()))
    while True:
        call(server, NFS, GETATTR, opaque(handle))


clients = [os.fork() or ask_for_ever() for _ in range(4)]
short = 0
for _ in range(300):
    with open(elsewhere, "ab") as file:
        file.write(b"x" * 5000)
    with open(on_gateway, "rb") as file, open(os.memfd_create("copy"), "wb") as copy:
        size = os.fstat(file.fileno()).st_size
        short += os.sendfile(copy.fileno(), file.fileno(), 0, size) != size
for client in clients:
    os.kill(client, signal.SIGKILL)
    assert os.waitpid(client, 0)[1] == signal.SIGKILL
print(short)
