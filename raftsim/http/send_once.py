"""Turn off aiohttp's automatic retry. Every client session that can send a write must use this middleware."""

import aiohttp


async def send_once(request: aiohttp.ClientRequest, handler: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
    """A middleware that keeps aiohttp from resending a PUT or DELETE, which could apply a write twice."""
    try:
        return await handler(request)
    except aiohttp.ClientConnectorError:
        raise
    except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
        raise aiohttp.ClientConnectionError(str(error)) from error
    except AttributeError as error:
        # aiohttp reads from a released connection if an upload fails immediately.
        if (error.obj, error.name) != (None, "read"):
            raise
        raise aiohttp.ClientConnectionError("the connection broke before the upload") from error
