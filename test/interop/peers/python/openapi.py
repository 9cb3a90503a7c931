"""Checks an OpenAPI document, and bodies against its schemas. Prints the faults as JSON.

Input: {"document": ..., "bodies": [{"name": ..., "schema": ..., "body": ...}]}
"""

import json
import sys

from jsonschema import Draft202012Validator
from jsonschema.exceptions import best_match
from openapi_spec_validator import OpenAPIV31SpecValidator

with open(sys.argv[1], encoding="utf8") as file:
    given = json.load(file)
document = given["document"]

faults = [f"document: {error.message}" for error in OpenAPIV31SpecValidator(document).iter_errors()]
for one in given["bodies"]:
    validator = Draft202012Validator({**one["schema"], "components": document["components"]})
    error = best_match(validator.iter_errors(one["body"]))
    if error is not None:
        faults.append(f"{one['name']}: {error.json_path}: {error.message[:200]}")
print(json.dumps(faults))
