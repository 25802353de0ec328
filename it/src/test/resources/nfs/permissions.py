"""Compares permissions through NFS with those of a local mount.

permissions.py make DIR   fills DIR with files and directories that have ACLs
permissions.py try DIR    prints one line for each access that succeeds
"""
import os
import random
import subprocess
import sys

OWNER, GROUP = 1000, 2000
USERS = {OWNER: [], 1001: [], 1002: [GROUP], 1003: [2001], 1004: [GROUP, 2001], 1005: []}

# The usual cases. The other ACLs are random, with a fixed seed.
USUAL = {
    "denied-user": "u::rwx,u:1001:-,g::rx,m::rx,o::rx",
    "denied-group": "u::rwx,g::rx,g:2001:-,m::rx,o::rx",
    "wide-mask": "u::rwx,u:1001:rwx,g::-,m::rwx,o::-",
    "harmless": "u::rwx,u:1001:rx,g::rx,m::rx,o::rx",
}


def make(top):
    chance = random.Random(1)
    acls = dict(USUAL)
    for number in range(30):
        named = [each for each in ("u:1001", "u:1002", "g:2001") if chance.random() < 0.5]
        entries = ["u:", "g:", "m:", "o:"] + named
        acls[f"random{number}"] = ",".join(f"{each}:{chance.choice([0, 4, 5, 6, 7, 7])}" for each in entries)
    for name, acl in acls.items():
        os.mkdir(f"{top}/{name}.d")
        for path in f"{top}/{name}", f"{top}/{name}.d/inner":
            with open(path, "w") as file:
                file.write("secret")
            os.chmod(path, 0o666)
        for path in f"{top}/{name}", f"{top}/{name}.d":
            os.chown(path, OWNER, GROUP)
            subprocess.run(["setfacl", "--set", acl, path], check=True)


def read(path):
    with open(path, "rb") as file:
        file.read()


def write(path):
    with open(os.open(path, os.O_WRONLY), "wb") as file:
        file.write(b"secret")


def try_all(top):
    os.chdir(top)  # The users may not search the directories above.
    names = sorted(os.listdir())
    for user, groups in USERS.items():
        os.setgroups(groups)
        os.setegid(user)
        os.seteuid(user)
        for name in names:
            on_directory = {"list": os.listdir, "search": lambda path: read(path + "/inner")}
            accesses = on_directory if name.endswith(".d") else {"read": read, "write": write}
            for access, attempt in accesses.items():
                try:
                    attempt(name)
                    print(user, access, name)
                except PermissionError:
                    pass
        os.seteuid(0)


{"make": make, "try": try_all}[sys.argv[1]](sys.argv[2])
