"""Takes the steps of tenants.mjs with the blocking or the async client, as its last argument says."""

import asyncio
import inspect
import sys
from functools import partial

from parley_server import AsyncParley, Parley, ParleyError

URL, KEY, ORDINARY, MODE = sys.argv[1:]
Client = Parley if MODE == "blocking" else AsyncParley


async def result(value):
    return await value if inspect.isawaitable(value) else value


async def main():
    parley = Client(URL, KEY)
    clients = {tenant: parley.for_tenant(tenant) for tenant in (0, 7)}
    for tenant, client in clients.items():
        await result(client.import_users(users=[{"user": f"user{tenant}"}]))
    for client in clients.values():
        print(*(user["user"] for user in (await result(client.list_users()))["users"]))
        await result(client.close() if MODE == "blocking" else client.aclose())  # the connections stay open for the others
    print(*(usage["tenant"] for usage in (await result(parley.get_usage()))["tenants"]))
    for call in [
        parley.list_users,
        partial(Client(URL, ORDINARY).for_tenant, 0),
        *(partial(parley.for_tenant, tenant) for tenant in (None, "7", -1, True, 2**32)),
    ]:
        try:
            await result(call())
        except ParleyError as error:
            print(error)


asyncio.run(main())
