"""Prints signs.txt: the signs of today's currencies where they are used.

npm install --prefix FOLDER cldr-core cldr-numbers-full
python3 generate.py FOLDER/node_modules > signs.txt
"""

import json
import sys
import unicodedata
from pathlib import Path
from typing import Any

# These locales count for all currencies, for forms such as `US$` and `$ CA`.
INTERNATIONAL = ("und", "en", "fr", "fr-CA")


def read(path: Path) -> Any:
    return json.loads(path.read_text(encoding="utf-8"))


def bare(sign: str) -> str:
    """Without dots, blanks and direction marks, and in the usual width."""
    usual = "".join(
        unicodedata.normalize("NFKC", it) if it >= "\uff00" else it for it in sign
    )
    return "".join(
        it for it in usual if it != "." and unicodedata.category(it) not in ("Zs", "Cf")
    )


def main(packages: Path) -> None:
    core, numbers = packages / "cldr-core/supplemental", packages / "cldr-numbers-full"
    likely = read(core / "likelySubtags.json")["supplemental"]["likelySubtags"]
    regions = read(core / "currencyData.json")["supplemental"]["currencyData"]["region"]
    used = {
        (region, code)
        for region, history in regions.items()
        for entry in history
        for code, use in entry.items()
        # Reports still have the currencies that were replaced lately.
        if use.get("_to", "9999") >= "2020" and use.get("_tender") != "false"
    }
    signs: dict[str, set[str]] = {code: set() for _, code in used}
    for path in numbers.glob("main/*/currencies.json"):
        name = path.parent.name
        locale = read(path)["main"][name]
        full_name = likely.get(name) or likely[name.split("-")[0]]
        region = locale["identity"].get("territory", full_name.split("-")[-1])
        for code, fields in locale["numbers"]["currencies"].items():
            if (region, code) in used or (name in INTERNATIONAL and code in signs):
                signs[code] |= {bare(fields[it]) for it in fields if "symbol" in it}
    version = read(numbers / "package.json")["version"]
    print(f"# By generate.py from Unicode CLDR {version}. © Unicode, Inc.; see LICENSE")
    for code, found in sorted(signs.items()):
        if own := sorted(found - signs.keys() - {""}):
            print(code, *own)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
