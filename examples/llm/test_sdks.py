"""Calls the Go gateway and the Envoy recipe with the real SDKs. sdk_test.go starts both and runs this file.

The fake model charges one token for each "word" of a prompt and each "la " of an answer.
"""

import http.client
import itertools
import json
import os
import time
import urllib.request

import anthropic
import openai
import pytest

MONTHLY_LIMIT = 1_000_000
ANSWER = "la " * 3
customer_numbers = itertools.count()


class Customer:
    """A customer who has used no tokens yet."""

    def __init__(self, gateway):
        number = next(customer_numbers)
        url = os.environ[f"{gateway}_URL"]
        key = f"key-{number}"
        self.ledger = os.environ[f"{gateway}_LEDGER"] + f"?customer=customer-{number}"
        self.openai = openai.OpenAI(base_url=url + "/v1", api_key=key, timeout=30, max_retries=0)
        self.anthropic = anthropic.Anthropic(base_url=url, api_key=key, timeout=30, max_retries=0)

    def configure(self, **options):
        self.openai = self.openai.with_options(**options)
        self.anthropic = self.anthropic.with_options(**options)

    def chat(self, prompt=10, answer=3, model="fake", **options):
        return self.openai.chat.completions.create(
            model=model, messages=[{"role": "user", "content": "word" * prompt}], max_tokens=answer, **options
        )

    def respond(self, prompt=10, answer=3, model="fake", **options):
        return self.openai.responses.create(model=model, input="word" * prompt, max_output_tokens=answer, **options)

    def message(self, prompt=10, answer=3, model="fake", **options):
        return self.anthropic.messages.create(
            model=model, messages=[{"role": "user", "content": "word" * prompt}], max_tokens=answer, **options
        )

    def used(self):
        with urllib.request.urlopen(self.ledger) as response:
            return int(response.read())

    def assert_charged(self, tokens):
        """Waits for the hold to be settled, which can happen after the response."""
        deadline = time.monotonic() + 15
        while self.used() != tokens and time.monotonic() < deadline:
            time.sleep(0.01)
        assert self.used() == tokens


@pytest.fixture(params=["EXAMPLE", "ENVOY"])
def customer(request):
    return Customer(request.param)


each_api = pytest.mark.parametrize("call", [Customer.chat, Customer.respond, Customer.message])
plain_and_streaming = pytest.mark.parametrize("stream", [False, True])
STATUS_ERRORS = (openai.APIStatusError, anthropic.APIStatusError)


def test_chat(customer):
    completion = customer.chat()
    assert completion.choices[0].message.content == ANSWER
    assert completion.usage.total_tokens == 13
    customer.assert_charged(13)


@pytest.mark.parametrize("options", [{}, {"stream_options": {"include_usage": False}}])
def test_chat_stream_has_no_usage_chunk_unless_asked(customer, options):
    chunks = list(customer.chat(stream=True, **options))
    assert "".join(chunk.choices[0].delta.content or "" for chunk in chunks) == ANSWER
    assert not any(chunk.usage for chunk in chunks)
    customer.assert_charged(13)


def test_chat_stream_with_usage(customer):
    chunks = list(customer.chat(stream=True, stream_options={"include_usage": True}))
    assert chunks[-1].usage.total_tokens == 13
    customer.assert_charged(13)


@pytest.mark.parametrize("tokens", [7, 300_000])
def test_embeddings(customer, tokens):
    result = customer.openai.embeddings.create(model="fake", input="word" * tokens, encoding_format="float")
    assert len(result.data[0].embedding) == tokens
    customer.assert_charged(tokens)


def test_responses(customer):
    assert customer.respond().output_text == ANSWER
    customer.assert_charged(13)


def test_responses_stream(customer):
    with customer.openai.responses.stream(model="fake", input="word" * 10, max_output_tokens=3) as stream:
        assert stream.get_final_response().output_text == ANSWER
    customer.assert_charged(13)


# 100 tokens are written to the cache, and 5,000 are read from it.
SYSTEM = [
    {"type": "text", "text": "word" * 5000},
    {"type": "text", "text": "word" * 100, "cache_control": {"type": "ephemeral"}},
]


def test_message_with_cache_tokens(customer):
    assert customer.message(system=SYSTEM).content[0].text == ANSWER
    customer.assert_charged(5113)


def test_message_stream_with_cache_tokens(customer):
    messages = [{"role": "user", "content": "word" * 10}]
    with customer.anthropic.messages.stream(model="fake", system=SYSTEM, messages=messages, max_tokens=3) as stream:
        assert stream.get_final_text() == ANSWER
    customer.assert_charged(5113)


@each_api
@plain_and_streaming
def test_large_request(customer, call, stream):
    result = call(customer, prompt=700_000, stream=stream)
    if stream:
        list(result)
    customer.assert_charged(700_003)


@each_api
def test_client_that_accepts_only_gzip(customer, call):
    list(call(customer, stream=True, extra_headers={"Accept-Encoding": "gzip"}))
    customer.assert_charged(13)


@each_api
@pytest.mark.parametrize(("model", "status"), [("missing", 404), ("overloaded", 503)])
def test_model_error_costs_nothing(customer, call, model, status):
    with pytest.raises(STATUS_ERRORS, match="the model") as error:
        call(customer, model=model, stream=status == 503)
    assert error.value.status_code == status
    customer.assert_charged(0)


def test_unknown_key(customer):
    customer.configure(api_key="unknown")
    with pytest.raises(openai.AuthenticationError):
        customer.chat()
    with pytest.raises(anthropic.AuthenticationError):
        customer.message()


def test_customer_header_is_ignored(customer):
    customer.chat(extra_headers={"X-Customer": "bob"})
    customer.assert_charged(13)


def test_api_without_usage_is_not_served(customer):
    with pytest.raises(openai.NotFoundError):
        customer.openai.images.generate(prompt="a cat")
    customer.assert_charged(0)


@each_api
def test_example_charges_the_true_cost_of_an_abandoned_stream(call):
    customer = Customer("EXAMPLE")
    with call(customer, prompt=5000, answer=25, stream=True) as stream:
        next(stream)
    customer.assert_charged(5025)


def test_example_charges_the_true_cost_of_an_abandoned_plain_call():
    customer = Customer("EXAMPLE")
    # An SDK can only time out, which might happen before the gateway has started the call.
    connection = http.client.HTTPConnection(os.environ["EXAMPLE_URL"].removeprefix("http://"))
    body = json.dumps({"messages": [{"content": "word" * 5000}], "max_tokens": 25})
    connection.request("POST", "/v1/chat/completions", body, {"Authorization": f"Bearer {customer.openai.api_key}"})
    while customer.used() == 0:
        time.sleep(0.01)
    connection.close()
    customer.assert_charged(5025)


def test_envoy_approximates_the_cost_of_an_abandoned_chat_stream():
    customer = Customer("ENVOY")
    with customer.chat(prompt=5000, model="stalling", stream=True) as stream:
        events = list(itertools.islice(stream, 4))
    customer.assert_charged(len(stream.response.request.content) // 4 + len(events))


def test_envoy_approximates_only_the_output_of_an_abandoned_message_stream():
    customer = Customer("ENVOY")
    with customer.message(system=SYSTEM, model="stalling", stream=True) as stream:
        events = list(itertools.islice(stream, 5))
    customer.assert_charged(5110 + len(events))


@each_api
def test_used_up_month_fails_at_once(customer, call, monkeypatch):
    customer.chat(prompt=MONTHLY_LIMIT)
    customer.assert_charged(MONTHLY_LIMIT)
    customer.configure(max_retries=2)  # the default of both SDKs
    monkeypatch.setattr(time, "sleep", lambda seconds: pytest.fail(f"the SDK sleeps for {seconds} s"))
    with pytest.raises((openai.RateLimitError, anthropic.RateLimitError)) as error:
        call(customer)
    assert error.value.response.headers["x-should-retry"] == "false"
    assert int(error.value.response.headers["retry-after"]) > 120
    assert "x-ratelimit-remaining" in error.value.response.headers
