"""Headers by which a client claims another address, host, path or method."""


def forgeries(claimed_address):
    names = ("X-Forwarded-For", "X_Forwarded_For", "X-Real-Ip", "CF-Connecting-IP", "X-Client-Ip")
    targets = {"X-Forwarded-Uri": "/", "X-Forwarded-Method": "GET", "X-Forwarded-Host": "other.example"}
    return [
        *({name: claimed_address} for name in names),
        *({"X-Forwarded-For": value} for value in ("", ",", "unknown", ", ".join([claimed_address] * 4))),
        {"Forwarded": f"for={claimed_address};host=other.example"},
        *({name: value} for name, value in targets.items()),
        targets,
        {"X-Forwarded-Prefix": "/other"},
        {"X-Original-Uri": "/", "X-Original-Url": "http://other.example/", "X-Original-Method": "GET"},
        {"X-HTTP-Method-Override": "GET"},
        *({"Connection": name} for name in ("X-Forwarded-For", *targets)),
        {"Starling-Passed": "counted"},
        {"X-Api-Key": "made-up"},
    ]
