"""A language model of 300 KB with random weights, for llama-server. It writes common words and never stops by itself."""

import gguf
import numpy

width, hidden = 64, 128
words = [f"▁{word}" for word in ("the", "of", "and", "to", "in", "is", "that", "for", "it", "as", "with", "was")]
_special = ["<unk>", "<s>", "</s>"]
_bytes = [f"<0x{value:02X}>" for value in range(256)]
_template = "{% for m in messages %}{{ m.role }}: {{ m.content }}\n{% endfor %}assistant:"


def write(path):
    chance, tokens = numpy.random.default_rng(1), [*_special, *_bytes, *words]
    file = gguf.GGUFWriter(path, "llama")
    file.add_context_length(32768)
    file.add_embedding_length(width)
    file.add_feed_forward_length(hidden)
    file.add_block_count(1)
    file.add_head_count(2)
    file.add_head_count_kv(2)
    file.add_layer_norm_rms_eps(1e-5)
    file.add_tokenizer_model("llama")
    file.add_token_list(tokens)
    file.add_token_scores([0.0] * len(tokens))
    kind = gguf.TokenType
    file.add_token_types([kind.UNKNOWN, kind.CONTROL, kind.CONTROL] + [kind.BYTE] * len(_bytes) + [kind.NORMAL] * len(words))
    file.add_chat_template(_template)

    shapes = {"token_embd": (len(tokens), width), "output": (len(tokens), width), "blk.0.ffn_gate": (hidden, width),
              "blk.0.ffn_up": (hidden, width), "blk.0.ffn_down": (width, hidden),
              **{f"blk.0.attn_{name}": (width, width) for name in ("q", "k", "v", "output")}}
    tensors = {name: chance.normal(0, 0.01, shape) for name, shape in shapes.items()}
    tensors.update({name: numpy.ones(width) for name in ("output_norm", "blk.0.attn_norm", "blk.0.ffn_norm")})
    # One dimension is always large, and speaks for the words: single bytes would not be UTF-8.
    tensors["token_embd"][:, 0] = 1
    tensors["output"][-len(words):, 0] = 5
    for name, values in tensors.items():
        file.add_tensor(f"{name}.weight", values.astype(numpy.float32))
    file.write_header_to_file()
    file.write_kv_data_to_file()
    file.write_tensors_to_file()
    file.close()
