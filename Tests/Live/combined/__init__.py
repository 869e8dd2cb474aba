"""Random faults and operator commands on a real deployment, while clients use every node.

    deployment.py   the nodes, with TLS, two tenants, rules, and all that can break
    faults.py       each fault, and how it ends
    clients.py      the senders, recipients and feed readers
    operators.py    the commands that run during faults, and those that the output names after them
    admins.py       contradicting changes of settings, holds, and what must stand afterwards
    judge.py        what was promised, what breaks a promise, and the limits of the design
    rounds.py       plays one seed

A seed fixes the faults and commands of each round, but not their timing.
"""
