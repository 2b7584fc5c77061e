"""Writes and reads back values with the generated Python client."""
import os

import openapi_client

configuration = openapi_client.Configuration(host=os.environ["KVORUM_URL"])
api = openapi_client.DefaultApi(openapi_client.ApiClient(configuration))
for key, value in {"python a/../b +é": bytes(range(256)), "python empty": b""}.items():
    assert api.put_value(key, value).key == key
    assert bytes(api.get_value(key)) == value, key
