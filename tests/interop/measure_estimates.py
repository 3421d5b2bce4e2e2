#!/usr/bin/env python3
"""Prints a table of tests/bench/results.md: the estimates of starling_usage.lua, divided by the counts of a real tokenizer.

Needs Lua, `pip install 'tokenizers<1'`, and the translations of coreutils (Debian has them).
"""

import gettext
import json
import pathlib
import re
import statistics
import subprocess

from gateways import gateways
from model_answers import chunk, events
from test_usage_scanner import interpreters, quoted
from tokenizers import Tokenizer

tree = pathlib.Path(__file__).resolve().parents[2]
samples_count, sample_characters, tokens_in_a_group = 50, 1000, 8


def translated(language):
    return "\n".join(text for key, text in gettext.translation("coreutils", "/usr/share/locale", [language])._catalog.items() if key)


def of_files(pattern):
    return "".join(path.read_text(encoding="utf-8") for path in sorted(tree.glob(pattern)))


def estimates(calls):
    """Input and output tokens for each (request's bytes, texts of the events)."""
    script = f'local usage = dofile("{gateways}/nginx-lua/starling_usage.lua")\n' + "".join(
        f'do local call = usage.new("POST", {size}); call:begin(200, function(name) return name == "content-type" and "json" or nil end)\n'
        f'call:feed({quoted(events([chunk(text) for text in texts], "").body())}); print(call:report()) end\n' for size, texts in calls)
    said = subprocess.run([interpreters[0], "-"], input=script, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [tuple(map(int, found)) for found in re.findall(r"input_tokens=(\d+).*output_tokens=(\d+)", said)]


def ratios(tokenizer, text):
    """For one sample: as a request, and as a stream of single tokens and of groups."""
    starts = [start for start, _ in tokenizer.encode(text, add_special_tokens=False).offsets]
    size = len(json.dumps({"model": "m", "stream": True, "messages": [{"role": "user", "content": text}]}, ensure_ascii=False).encode())
    streams = [[text[begin:end] for begin, end in zip(cuts, [*cuts[1:], len(text)])] for cuts in (starts, starts[::tokens_in_a_group])]
    (asked, single), (_, grouped) = estimates([(size, stream) for stream in streams])
    return [estimate / len(starts) for estimate in (asked, single, grouped)]


def main():
    english = "\n".join(line for line in of_files("docs/*.md").splitlines() if line[:1].isalpha())
    texts = {"English": english, "C++": of_files("src/limits/**/*.cpp"), "German": translated("de"), "Chinese": translated("zh_CN")}
    print(f"| text | tokenizer | input | output, 1 token an event | output, {tokens_in_a_group} tokens an event |\n|---|---|---|---|---|")
    for kind, text in texts.items():
        step = (len(text) - sample_characters) // samples_count
        for name in ("HuggingFaceTB/SmolLM2-135M-Instruct", "FacebookAI/xlm-roberta-base"):
            tokenizer = Tokenizer.from_pretrained(name)
            found = zip(*(ratios(tokenizer, text[at * step:at * step + sample_characters]) for at in range(samples_count)))
            cells = [f"{statistics.median(each):.2f} ({min(each):.2f}-{max(each):.2f})" for each in found]
            print(f"| {kind} | {name.partition('/')[2]} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
